// Next.js calls this once when a server starts, and not at a hot reload or a build.
export async function register() {
  if (process.env.NEXT_RUNTIME === 'nodejs') await import('./jobs.js')
}
