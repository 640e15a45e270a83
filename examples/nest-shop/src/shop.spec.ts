import assert from 'node:assert/strict'
import { mock, test } from 'node:test'
import { Test } from '@nestjs/testing'
import { Ensemble, VivariumTestingModule } from 'vivarium/nestjs/testing'
import { openEnsemble } from 'vivarium/testing'
import { AppModule } from './app.module.js'
import { OrdersService } from './orders.service.js'
import { ShopController } from './shop.controller.js'

test('a flag changes the checkout', async () => {
  const app = await Test.createTestingModule({ imports: [VivariumTestingModule.forRoot(), AppModule] }).compile()
  await app.init()
  await app.get(ShopController).setFlags(true)
  await app.get(Ensemble).advance(100)
  assert.equal((await app.get(OrdersService).place(1)).checkout, 'new')
  await app.close()
})

test('carts expire once a second among three instances', async () => {
  const expireCarts = mock.method(OrdersService.prototype, 'expireCarts')
  const ensemble = await openEnsemble(3)
  const apps = []
  for (const member of [1, 2, 3]) {
    const imports = [VivariumTestingModule.forRoot({ ensemble, member }), AppModule]
    apps.push(await (await Test.createTestingModule({ imports }).compile()).init())
  }
  await ensemble.until(() => expireCarts.mock.callCount() === 1)
  await ensemble.advance(10_500)
  assert.equal(expireCarts.mock.callCount(), 11)
  for (const app of apps) await app.close()
  await ensemble.close()
})
