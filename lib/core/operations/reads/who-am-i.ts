/** whoAmI: the client's identities in the order in which it got them, with the names that their schemes show. */
import type { WhoAmIRequest } from '../../../model/messages/request.ts'
import type { ReadOperation } from '../operation.ts'

export const whoAmI: ReadOperation<WhoAmIRequest> = {
  kind: 'read',
  answer(_request, { access, identities }) {
    return {
      kind: 'identities',
      identities: identities.map(identity => ({ scheme: identity.scheme, user: access.userName(identity) })),
    }
  },
}
