/**
 * authenticated: the client has proved another identity to its peer (auth/authenticator.ts).
 * - The identity applies to all later requests as soon as this one arrives (pipeline/clients.ts). The reply is sent
 *   in order.
 * - Nothing is replicated: identities belong to the attachment, not to the session.
 */
import type { AuthenticatedRequest } from '../../../model/messages/request.ts'
import { DONE } from '../../../model/messages/response.ts'
import type { ReadOperation } from '../operation.ts'

export const authenticated: ReadOperation<AuthenticatedRequest> = { kind: 'read', answer: () => DONE }
