/**
 * Divides the test files among lanes: mocha processes that run side by side. Most tests on real time wait, so three
 * lanes fit on two cores. Every file is in one lane.
 */

/** A file is in the first lane that has a beginning of its path below test/. The lanes should take equally long. */
export const lanes = [
  {
    name: 'computing',
    paths: [
      'architecture/',
      'channels/virtual-time',
      'fuzz/',
      'package/',
      'simulation/',
      'unit/codec/',
      'unit/core/',
      'unit/model/',
    ],
  },
  {
    name: 'servers',
    paths: ['admin/', 'backup/', 'channels/', 'differential/', 'examples/', 'interop/', 'migration/', 'upgrade/'],
  },
  { name: 'the rest', paths: [''] },
] as const

export function laneOf(path: string): number {
  return lanes.findIndex(({ paths }) => paths.some(beginning => path.startsWith(beginning)))
}
