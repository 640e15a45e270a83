/** A program for other runtimes and systems: a member with the default options runs twice on one directory. */
export const memberProgram = (port: number): string => `import { start } from 'vivarium'
const env = {
  VIVARIUM_JOIN: '127.0.0.1:${port}',
  VIVARIUM_VOTERS: '1',
  VIVARIUM_SECRET: 'sixteen bytes or more',
  VIVARIUM_DATA_DIR: './member',
  VIVARIUM_LOG_LEVEL: 'error',
}
for (let round = 0; round < 2; round++) {
  const zk = await start({ env, wait: true })
  const { value } = await zk.update('/starts', (count = 0) => count + 1, { upsert: true })
  console.log('start ' + value + ', thread: ' + zk.peer.status.thread + ', healthy: ' + zk.health().ok)
  await zk.close()
}`

export const MEMBER_OUTPUT = [1, 2].map(count => `start ${count}, thread: true, healthy: true`)
