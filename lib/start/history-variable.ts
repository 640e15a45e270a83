/** `VIVARIUM_HISTORY_PATHS`: the subtrees whose changes a peer keeps for 30 days. */

import type { PeerOptions } from '../host/options/peer-options.ts'
import { DAY_MS } from '../model/timing.ts'
import { STORED_HISTORY_BYTES } from '../model/tree/history-piece.ts'
import { validatePath } from '../model/tree/path.ts'
import type { Logger } from '../platform/logger.ts'
import { defined, must } from '../platform/option-checks.ts'
import type { Variables } from './variables.ts'

const pathsIn = (text: string) => text.split(',').map(path => path.trim().replace(/(?<=.)\/$/, ''))
const somePaths = must(
  text => pathsIn(String(text)).every(path => validatePath(path) === undefined),
  'paths with commas between them, such as /config,/flags',
)
/** Wildcards, quotes, comments and other separators than the comma. All are valid in the name of a znode. */
const SUSPECT = /[^\p{L}\p{M}\p{N}/_.:@~+-]|[:+](?:\/|$)|\.$/u

/** @param given the program's option. Each of its fields wins. */
export function historyOf(
  variables: Variables,
  given: PeerOptions['historyKept'],
  logger: Pick<Logger, 'warn'>,
): PeerOptions['historyKept'] {
  const text = variables.text('VIVARIUM_HISTORY_PATHS', somePaths)
  if (text === undefined) return given
  for (const path of pathsIn(text).filter(each => SUSPECT.test(each)))
    logger.warn(
      `VIVARIUM_HISTORY_PATHS has ${JSON.stringify(path)}, which counts as one path with exactly that name. ` +
        'Write paths with commas between them and no wildcards, such as /config,/flags. Each includes its subtree',
    )
  return { paths: pathsIn(text), ageMs: 30 * DAY_MS, bytes: STORED_HISTORY_BYTES, ...defined(given ?? {}) }
}
