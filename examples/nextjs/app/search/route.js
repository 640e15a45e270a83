import { shop } from '../../shop.js'

export async function GET() {
  const { searches } = await shop()
  const { allowed, retryAfterMs } = await searches.take() // one limit for all callers
  if (allowed) return Response.json({ results: [] })
  const headers = { 'retry-after': String(Math.ceil(retryAfterMs / 1000)) }
  return Response.json({ error: 'too many searches' }, { status: 429, headers })
}
