/** Never run. The compiler checks that the official client has what a store uses. */
import * as official from '@kubernetes/client-node'
import type { KubernetesClient } from '../../lib/store/optional-package.ts'

export const client: KubernetesClient = official
