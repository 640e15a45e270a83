/**
 * The transcripts as a page, README.md beside this file.
 *
 *   npm run transcripts     writes it again
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { stories } from './stories.ts'

export const PAGE = join(import.meta.dirname, 'README.md')

const HEAD = `# Transcripts

The messages between peers and the writes to their disks, as the [simulation](../README.md) prints it.
[How vivarium is built](../../../lib/README.md) has the files behind each step, and
[Formats](../../../docs/internals/format.md#messages) the fields of each message.

\`npm run transcripts\` writes this page again, and a test compares it: a change of the protocol shows here.

\`1, 2 → 3\` is a message that peers 1 and 2 send to peer 3. A zxid is an epoch and a counter: 0x100000004 is the fourth
transaction of epoch 1.
`

export function pageOfStories(): string {
  const parts = stories.map(
    ({ title, about, play }) => `## ${title}\n\n${about}\n\n\`\`\`text\n${play().join('\n')}\n\`\`\`\n`,
  )
  return [HEAD, ...parts].join('\n')
}

if (import.meta.main) writeFileSync(PAGE, pageOfStories())
