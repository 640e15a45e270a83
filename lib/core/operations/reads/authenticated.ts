/**
 * authenticated: the client has proved another identity to its peer (auth/authenticator.ts).
 * - The identity applies to the requests behind this one as soon as this one arrives (pipeline/clients.ts). The answer
 *   comes in its turn.
 * - Nothing is replicated: identities belong to the attachment, not to the session.
 */
import type { AuthenticatedRequest } from '../../../model/messages/request.js'
import { DONE } from '../../../model/messages/response.js'
import type { ReadOperation } from '../operation.js'

export const authenticated: ReadOperation<AuthenticatedRequest> = { kind: 'read', answer: () => DONE }
