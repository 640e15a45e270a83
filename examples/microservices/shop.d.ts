// The messages between the services. The compiler checks both sides against this one type.
import type { TypedBus } from 'vivarium/recipes'

export interface Order {
  id: number
  customer: string
  quantity: number
}

export interface Shop {
  services: {
    orders(quantity: number): Order | { error: string }
  }
}

export type ShopBus = TypedBus<Shop>
