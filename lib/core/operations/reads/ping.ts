/** ping: answered in order. The pipeline touches the session when the request arrives. */
import type { PingRequest } from '../../../model/messages/request.ts'
import { DONE } from '../../../model/messages/response.ts'
import type { ReadOperation } from '../operation.ts'

export const ping: ReadOperation<PingRequest> = { kind: 'read', answer: () => DONE }
