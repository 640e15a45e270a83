/** The access rules that every peer has by default, without a superuser. */

import { Access } from '../../lib/core/tree/access.ts'
import { standardSchemes } from '../../lib/platform/auth/authenticator.ts'

export const access = new Access(standardSchemes())
