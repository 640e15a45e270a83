/** What the search tries. The design must hold in each of these scopes. */
import type { Rule } from './rules.ts'
import type { Scope } from './search.ts'

const one = { members: 'AB', voters: 'A' }
const two = { members: 'AB', voters: 'AB' }
const twoAndStandby = { members: 'ABC', voters: 'AB' }
const three = { members: 'ABC', voters: 'ABC' }
const crashAndReplace = { crashes: 1, replacements: 1, writes: 1 }

/** For each rule, a small scope in which the model fails without it. */
export const refutedIn: Readonly<Record<Rule, Scope>> = {
  'the record has a generation': { ...one, changes: 1, inFlightMax: 2 },
  'the record comes before a vote': { ...one, changes: 1 },
  'a write that drops a member ends its promotion at once': { ...one, changes: 1 },
  'a voter stays in the record until its removal is committed': { ...two, changes: 1 },
  'a leader never writes over a later epoch': { ...twoAndStandby, changes: 1, claims: 1, elections: 1 },
  'a leader never writes over another ensemble': { ...one, hasLeases: true, replacements: 1, writes: 1 },
  'a leader keeps an open claim': { ...two, claims: 2, elections: 2 },
  'a leader keeps the processes': { ...two, ...crashAndReplace, restarts: 1, elections: 1 },
  'a claimant is in every quorum of its applied list': { ...three, claims: 1, writes: 1 },
  'a claimant is in every quorum of its later lists': { ...twoAndStandby, changes: 1, claims: 1, elections: 1 },
  'an open claim bars the other voter': { ...two, claims: 2, elections: 2 },
  'only an applied list closes a claim': { ...two, changes: 1, claims: 2, elections: 2 },
  'the list of a claimant is as late as that of the record': { ...two, claims: 2, elections: 1 },
  'an ensemble that has ended takes no claim': { ...two, ...crashAndReplace, claims: 1, elections: 1 },
  'the winner still has the list of its claim': { ...two, changes: 1, claims: 1, writes: 1 },
  'a restarted member writes its process before it opens': { ...one, ...crashAndReplace, restarts: 1, elections: 1 },
  'a member that returns takes back its end': { ...one, stops: 1, restarts: 1, elections: 1, writes: 1 },
  'only the last voter writes the end': { ...three, stops: 1, writes: 1 },
  'each voter has ended or is a survivor': { ...one, replacements: 1, writes: 1 },
  'the proofs come before the answers of the survivors': { ...two, ...crashAndReplace, changes: 1, elections: 1 },
  'a survivor has no leader': { ...two, ...crashAndReplace },
  'a survivor belongs to the ensemble of the record': { members: 'AB', voters: '', replacements: 2 },
  'the survivors can elect none of them': { ...twoAndStandby, ...crashAndReplace, writes: 0, claims: 1, elections: 2 },
  'a survivor with an open claim counts as a quorum': { ...two, ...crashAndReplace, claims: 1, elections: 1 },
  'a leader serves only with a lease': { ...one, hasLeases: true, replacements: 1, writes: 1 },
  'a lease counts from the start of the write': { ...one, hasLeases: true, replacements: 1, writes: 1 },
}

/** For the gate. */
export const small: Readonly<Record<string, Scope>> = {
  'first starts, a stop and a crash': { members: 'AB', voters: '', changes: 1, crashes: 1, stops: 1, replacements: 2 },
  'both of two voters claim': { ...two, writes: 1, claims: 2, elections: 2 },
  'a claim during a change of the voters': { ...twoAndStandby, changes: 1, claims: 1 },
  'a claim races a recovery': { ...twoAndStandby, ...crashAndReplace, claims: 1, elections: 1 },
  'a voter returns from its disk': { ...two, ...crashAndReplace, restarts: 1, claims: 1, elections: 1 },
  'leases in place of proofs': { ...two, hasLeases: true, writes: 1, claims: 1, elections: 1, replacements: 1 },
}

/** For `npm run suite -- store-model`. */
export const large: Readonly<Record<string, Scope>> = {
  'from one voter to two and back': { ...one, changes: 2, claims: 1, elections: 1 },
  'from one voter to any others, twice': { members: 'ABC', voters: 'A', changes: 2, claims: 1 },
  'two claims and two changes': { ...two, changes: 2, claims: 2, elections: 1 },
  'from three voters to any others': { ...three, changes: 1, claims: 1, elections: 1 },
  'a recovery during a change': { ...three, changes: 1, crashes: 2, replacements: 1 },
  'disks, stops and two replacements': {
    ...two,
    crashes: 2,
    restarts: 2,
    stops: 1,
    claims: 1,
    elections: 1,
    replacements: 2,
  },
  'leases during a change': { ...two, hasLeases: true, changes: 1, claims: 1, elections: 1, replacements: 1 },
}
