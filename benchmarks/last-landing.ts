/**
 * The commit that `npm run bench:guard` compares with: the one before the last landing.
 * - `VIVARIUM_GUARD_AGAINST`, if CI sets it: the commit that the branch was at before the push.
 * - Else, on a branch, where it left the main branch of `origin`.
 * - Else the last commit before a pause of an hour, after which something in `paths` has changed.
 */
export interface Landing {
  readonly commit: string
  readonly why: string
}

export type Git = (...args: readonly string[]) => string

const PAUSE_S = 3600
/** GitHub and GitLab name this commit when a branch is new. */
const NO_COMMIT = /^0*$/

/**
 * Undefined if nothing in `paths` has changed since any pause, as in a clone without its history.
 * Throws if the clone does not have the commit that CI names.
 */
export function lastLanding(
  git: Git,
  paths: readonly string[],
  { VIVARIUM_GUARD_AGAINST: named = '' } = process.env,
): Landing | undefined {
  if (!NO_COMMIT.test(named)) {
    const commit = tried(git, 'rev-parse', '--verify', '--quiet', `${named}^{commit}`)
    if (commit === undefined)
      throw new Error(`VIVARIUM_GUARD_AGAINST: this clone has no commit ${named}. Fetch its whole history`)
    return { commit, why: 'named by VIVARIUM_GUARD_AGAINST' }
  }
  const fork = ['origin/HEAD', 'origin/main'].map(main => tried(git, 'merge-base', 'HEAD', main)).find(Boolean)
  if (fork !== undefined && fork !== git('rev-parse', 'HEAD').trim())
    return { commit: fork, why: 'where this branch left the main branch' }
  const commits = git('log', '--first-parent', '--format=%H %ct').trim().split('\n')
  let next = Number.POSITIVE_INFINITY
  for (const line of commits) {
    const [commit, seconds] = line.split(' ') as [string, string]
    const isLast = next - Number(seconds) >= PAUSE_S && next !== Number.POSITIVE_INFINITY
    if (isLast && git('diff', '--name-only', commit, '--', ...paths) !== '')
      return { commit, why: 'before the last run of commits that changed the sources' }
    next = Number(seconds)
  }
  return undefined
}

/** Undefined if git fails. */
function tried(git: Git, ...args: readonly string[]): string | undefined {
  try {
    return git(...args).trim()
  } catch {
    return undefined
  }
}
