/** The version in package.json; a test compares them. That file may be newer than a running process, or not bundled. */
export const RELEASE = '0.11.0'
