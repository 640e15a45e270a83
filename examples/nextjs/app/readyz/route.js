import { start } from 'vivarium'
import { healthHandler } from 'vivarium/http'

// One handler for the process, because it remembers that the instance has been ready.
let probe

export async function GET(request) {
  probe ??= healthHandler(await start(), { stayReadyWithoutQuorum: true, details: false })
  return new Promise(resolve => {
    const writeHead = (status, headers) => ({ end: body => resolve(new Response(body, { status, headers })) })
    probe(request, { writeHead })
  })
}
