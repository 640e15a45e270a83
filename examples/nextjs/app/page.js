import { connection } from 'next/server'
import { shop } from '../shop.js'

export default async function Page() {
  await connection() // renders for each request, not once in the build
  const { flags } = await shop()
  return <h1>{flags.value.newCheckout ? 'New checkout' : 'Classic checkout'}</h1>
}
