/** The access rules that every peer has by default, without a superuser. */

import { Access } from '../../lib/core/tree/access.js'
import { standardSchemes } from '../../lib/platform/auth/authenticator.js'

export const access = new Access(standardSchemes())
