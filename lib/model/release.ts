/** The version in package.json; a test compares them. That file may be newer than a running process, or not bundled. */
export const RELEASE = '0.15.0'
/** The release that a member runs beside, and through which an older fleet upgrades. */
export const FORMER_RELEASE = '0.14'
