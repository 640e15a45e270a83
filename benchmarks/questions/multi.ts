/**
 * Question: how many transactions a second on one session?
 * Ten in flight, each a check and a set: what a Kafka controller sends when it takes over.
 */
import type { Question } from '../question.js'
import { measureCalls } from './calls.js'

export const multi: Question = {
  name: 'multi',
  title: 'How many transactions a second on one session?',
  onlyFull: true,
  ask: contest =>
    measureCalls(contest, {
      id: 'multi-10',
      what: 'multi of check and set, 10 in flight on one session',
      operation: 'check and set',
      bytes: 100,
      inFlight: 10,
      connections: 1,
    }),
}
