/**
 * What each edit of the gate's seeds gives: a line for each seed from 1, and a letter for each of its trials.
 * An edit may become right, and then its letter should change too. Any other change fails the gate.
 */
import type { Trial } from './trials.js'

const OUTCOMES: Record<string, Trial['outcome']> = { '.': 'right', d: 'dropped', c: 'converted', r: 'refused' }

export const RECORDED = [
  '..............r.',
  '..dd..d.ddd.dddd',
  '.........cddd.dd',
  '...............c',
  '.ddrc.d.dd.d.cd.',
  '.d...ddd.....d.d',
  'r..d.ddd.c.dcd.d',
  '.r.r...cdcd....d',
  '..r.............',
  '................',
  '................',
  '.d.d....dddddddd',
  '......c....c....',
  '............c...',
  '...........c....',
  '........dddddddd',
  '........dddddddd',
  '........dd...d.d',
  'r....r..d.d...dd',
  'r.........dd.ddd',
  '.r......c.....c.',
  '..r..c.......c..',
  '.......r........',
  '................',
  'r.r.......d....d',
  '.dd...dddd.ddddd',
  '................',
  '.dd...dddd..dd.d',
  '.r.d.ddd.ddd....',
  '...d.dddddd.dddd',
]

export function recordedOutcomes(seed: number): Trial['outcome'][] | undefined {
  return RECORDED[seed - 1]?.split('').map(letter => OUTCOMES[letter]!)
}
