import { start } from 'vivarium'

export async function GET() {
  const { ok } = (await start()).health()
  return Response.json({ ok }, { status: ok ? 200 : 503 })
}
