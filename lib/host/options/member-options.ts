export type { MemberOptions } from '../../model/members/member-entries.js'
