import { loadOnce } from '../../../platform/descriptors.ts'

/** Cached, because a second import may take real time, during which virtual time would advance. */
export const loadChange = loadOnce(() => import('./change-settings.ts'))
