/** The rules of docs/internals/store.md. A mutant is the model without one of them. */

export type Rule =
  | 'the record has a generation'
  | 'the record comes before a vote'
  | 'a write that drops a member ends its promotion at once'
  | 'a voter stays in the record until its removal is committed'
  | 'a leader never writes over a later epoch'
  | 'a leader never writes over another ensemble'
  | 'a leader keeps an open claim'
  | 'a leader keeps the processes'
  | 'a claimant is in every quorum of its applied list'
  | 'a claimant is in every quorum of its later lists'
  | 'an open claim bars the other voter'
  | 'only an applied list closes a claim'
  | 'the list of a claimant is as late as that of the record'
  | 'an ensemble that has ended takes no claim'
  | 'the winner still has the list of its claim'
  | 'a restarted member writes its process before it opens'
  | 'a member that returns takes back its end'
  | 'only the last voter writes the end'
  | 'each voter has ended or is a survivor'
  | 'the proofs come before the answers of the survivors'
  | 'a survivor has no leader'
  | 'a survivor belongs to the ensemble of the record'
  | 'the survivors can elect none of them'
  | 'a survivor with an open claim counts as a quorum'
  | 'a leader serves only with a lease'
  | 'a lease counts from the start of the write'

export interface Design {
  /** The members have `storeLeaseMs`, and the platform proves no end. */
  readonly hasLeases: boolean
  /** The most writes of the store that are in flight. */
  readonly inFlightMax: number
  readonly isMutant: boolean
  obeys(rule: Rule): boolean
}
