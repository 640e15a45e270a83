import { followPage, stop } from '../page-commands.ts'
import { exactly } from '../page-members.ts'

const PAGE = 'docs/guide/socket-io.md'

describe(PAGE, function () {
  this.timeout(60_000)
  const { run } = followPage(PAGE, [3001, 3002, 3003])

  it('lets the users of three instances hear each other, and stops each instance at Ctrl-C', async () => {
    const instances = run('chat')
    const users = run('users')
    await Promise.all(users.map(user => user.line(exactly('heard Ada, Ben, Cem'))))
    for (const instance of instances) await stop(instance, 'SIGINT')
  })
})
