/** ping: answered in order. The pipeline touches the session when the request arrives. */
import type { PingRequest } from '../../../model/messages/request.js'
import { DONE } from '../../../model/messages/response.js'
import type { ReadOperation } from '../operation.js'

export const ping: ReadOperation<PingRequest> = { kind: 'read', answer: () => DONE }
