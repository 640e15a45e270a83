import { Body, Controller, Get, ParseBoolPipe, ParseIntPipe, Post, Put, Query, UseGuards } from '@nestjs/common'
import { ThrottlerGuard } from '@nestjs/throttler'
import { Client, type Settings } from 'vivarium'
import { InjectSettings } from 'vivarium/nestjs'
import { OrdersService } from './orders.service.js'

const PRODUCTS = ['fern', 'moss', 'terrarium']

interface Flags {
  newCheckout: boolean
}

@Controller()
export class ShopController {
  constructor(
    private readonly zk: Client<Flags>,
    @InjectSettings('shop') private readonly shop: Settings<Flags>,
    private readonly orders: OrdersService,
  ) {}

  @Get('flags')
  flags() {
    return this.shop.value
  }

  // A real shop has a guard here that admits only its staff.
  @Put('flags')
  async setFlags(@Body('newCheckout', ParseBoolPipe) newCheckout: boolean) {
    await this.zk.set('/config/shop', { newCheckout }, { upsert: true, parents: true })
  }

  @Get('search')
  @UseGuards(ThrottlerGuard)
  search(@Query('q') text = '') {
    return PRODUCTS.filter(name => name.includes(text))
  }

  @Post('orders')
  order(@Body('product', ParseIntPipe) product: number) {
    return this.orders.place(product)
  }
}
