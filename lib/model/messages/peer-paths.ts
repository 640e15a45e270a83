/**
 * Virtual paths at which `getData` queries the connected peer about itself. They are not znodes.
 * A read needs no new opcode, so it works over every channel, and other servers answer it with NO_NODE.
 * Answered by host/clients/peer-reads.ts. docs/internals/format.md "Reads that a peer answers itself".
 */
export const PEER_PATHS = '/zookeeper/vivarium-peer/'
/** The number of a record follows. */
export const BACKUP_PATHS = `${PEER_PATHS}backup/`
/** The answer is a report of fleet-secrets.ts. */
export const SECRETS_PATH = `${PEER_PATHS}secrets`
/** A topic of inspection.ts follows, then `/` and a filter in hexadecimal UTF-8 if there is one. */
export const INSPECT_PATHS = `${PEER_PATHS}inspect/`
/** A zxid follows, which the store is to get soon. The answer is a report of durability.ts. */
export const DURABLE_PATHS = `${PEER_PATHS}durable/`
/** The path of an event, whose zxid the store has. */
export const STORED_PATH = `${PEER_PATHS}stored`
/** A report of consumers.ts follows. The peer keeps it while the client is attached. */
export const CONSUMER_REPORT_PATHS = `${PEER_PATHS}consumer/`
/** A query of consumers.ts follows. The answer is a list of the whole ensemble. */
export const CONSUMER_LIST_PATHS = `${PEER_PATHS}consumers/`
/** A query of consumers.ts with a question follows. The answer is a list, with the answers that have arrived. */
export const CHECK_PATHS = `${PEER_PATHS}check/`
/** The ids of a consumer and of a question follow. An event announces the path, whose data are the candidate. */
export const QUESTION_PATHS = `${PEER_PATHS}question/`
/** An answer of consumers.ts follows. */
export const ANSWER_PATHS = `${PEER_PATHS}answer/`
/** An offset into the answer follows, then `/` and a query of the znode history as JSON in base64url. */
export const HISTORY_PATHS = `${PEER_PATHS}history/`
