import { Module } from '@nestjs/common'
import { ConfigModule } from '@nestjs/config'
import { TerminusModule } from '@nestjs/terminus'
import { ThrottlerModule } from '@nestjs/throttler'
import { Client } from 'vivarium'
import { VivariumModule } from 'vivarium/nestjs'
import { VivariumThrottlerStorage } from 'vivarium/nestjs/throttler'
import { HealthController } from './health.controller.js'
import { OrdersService } from './orders.service.js'
import { ShopController } from './shop.controller.js'

@Module({
  imports: [
    ConfigModule.forRoot(),
    TerminusModule,
    VivariumModule.forRoot(),
    VivariumModule.registerSettings('shop', '/config/shop', { defaults: { newCheckout: false } }),
    ThrottlerModule.forRootAsync({
      inject: [Client],
      useFactory: (zk: Client) => ({
        throttlers: [{ limit: 20, ttl: 3_600_000 }],
        storage: new VivariumThrottlerStorage(zk, '/limits'),
      }),
    }),
  ],
  controllers: [ShopController, HealthController],
  providers: [OrdersService],
})
export class AppModule {}
