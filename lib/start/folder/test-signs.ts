/** The signs that a process is a test or a build. `start()` then stays in memory, unless a variable names a place. */

type Environment = Readonly<Record<string, string | undefined>>

export interface Sign {
  /** With false, it only spares the default folder, and a sign of production or replicas still refuses the start. */
  readonly overridesProduction: boolean
  isIn(env: Environment): boolean
}

/** Undefined until the first call of `start`. A later import must not give that process a second client. */
let hasNodeTest: boolean | undefined

const SIGNS: Readonly<Record<string, Sign>> = {
  // Jest sets it. It may be in quotes, as any variable.
  NODE_ENV: { overridesProduction: true, isIn: ({ NODE_ENV = '' }) => /^\s*(["']?)\s*test\s*\1\s*$/i.test(NODE_ENV) },
  // It keeps a `NODE_ENV` that is set.
  Vitest: { overridesProduction: true, isIn: ({ VITEST }) => Boolean(VITEST) },
  'Mocha and Jasmine': {
    overridesProduction: true,
    isIn: () => typeof (globalThis as { describe?: unknown }).describe === 'function',
  },
  // It loads the files of `--require` before it defines `describe`.
  "Mocha's set-up": {
    overridesProduction: false,
    isIn: () => /[\\/]node_modules[\\/](?:\.bin[\\/]_?mocha$|mocha[\\/])/.test(process.argv[1] ?? ''),
  },
  'node --test': { overridesProduction: true, isIn: ({ NODE_TEST_CONTEXT }) => Boolean(NODE_TEST_CONTEXT) },
  // A file that is run by itself, or without isolation, gets no variable.
  'node:test': {
    overridesProduction: false,
    isIn() {
      const { moduleLoadList = [] } = process as { moduleLoadList?: readonly string[] }
      hasNodeTest ??= moduleLoadList.includes('NativeModule internal/test_runner/harness')
      return hasNodeTest
    },
  },
  // The first reaches the global set-up and the `webServer` too. The second is documented, and only workers have it.
  Playwright: {
    overridesProduction: false,
    isIn: ({ PLAYWRIGHT_TEST, TEST_WORKER_INDEX }) => Boolean(PLAYWRIGHT_TEST || TEST_WORKER_INDEX),
  },
  // These builds run the modules of the server with `NODE_ENV=production`.
  'next build': { overridesProduction: true, isIn: ({ NEXT_PHASE }) => NEXT_PHASE === 'phase-production-build' },
  "SvelteKit's build": { overridesProduction: true, isIn: ({ SVELTEKIT_FORK }) => Boolean(SVELTEKIT_FORK) },
}

/** The signs that this process has, in any of these environments. */
export function testSignsIn(...environments: readonly Environment[]): Sign[] {
  return Object.values(SIGNS).filter(sign => environments.some(sign.isIn))
}
