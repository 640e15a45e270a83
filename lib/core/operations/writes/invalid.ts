/** invalid: a malformed write of a ZooKeeper client. It gets its own zxid and fails with the code it carries. */
import type { InvalidRequest } from '../../../model/messages/request.ts'
import { errorTxn, type WriteOperation } from '../operation.ts'

export const invalid: WriteOperation<InvalidRequest> = {
  kind: 'write',
  needsSpace: false,
  prepare: ({ code }) => errorTxn(code),
}
