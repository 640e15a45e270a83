/** The HTTP server of the question `http` in a process without a peer. It sends its port to its parent. */
import { serveHttp } from '../load/http.ts'

process.on('disconnect', () => process.exit())
process.send!(await serveHttp())
