import { shop } from '../../shop.js'

export async function GET() {
  const { flags } = await shop()
  return Response.json(flags.value)
}

// A real service lets only its operators call this.
export async function PUT(request) {
  const body = await request.json().catch(() => undefined)
  if (typeof body?.newCheckout !== 'boolean') return new Response(null, { status: 400 })
  const { zk } = await shop()
  await zk.set('/config/shop', { newCheckout: body.newCheckout }, { upsert: true, parents: true })
  return new Response(null, { status: 204 })
}
