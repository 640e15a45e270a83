/**
 * getEphemerals: the paths of the requesting session's ephemerals, in no promised order. No ACL is checked.
 * The prefix is a text, not a path: `/a` matches `/ab`. A blank prefix and `/` match all.
 */
import type { GetEphemeralsRequest } from '../../../model/messages/request.ts'
import { ANSWER_TOO_LARGE, type ReadOperation } from '../operation.ts'
import { textsBytes } from './answer-size.ts'

export const getEphemerals: ReadOperation<GetEphemeralsRequest> = {
  kind: 'read',
  answer({ prefix }, { replica, session, answerBytesMax }) {
    const owned = replica.tree.ephemerals.of(session)
    if (textsBytes(owned, answerBytesMax) > answerBytesMax) return ANSWER_TOO_LARGE
    const own = [...owned]
    const all = prefix === '/' || prefix.trim() === ''
    return { kind: 'paths', paths: all ? own : own.filter(path => path.startsWith(prefix)) }
  },
}
