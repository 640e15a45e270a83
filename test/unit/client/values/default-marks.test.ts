import { expect } from 'chai'
import { text } from '../../../../lib/client/values/codec.ts'
import { unmarkChanges } from '../../../../lib/client/values/default-marks.ts'

/** A `~` stands for the mark. */
const bytesOf = (json: string) => text.encode(json.replaceAll('~', '\t \t'))

// biome-ignore format: a table
const EDITS: Record<string, [before: string, edited: string, written?: string]> = {
  'keeps the marks of unchanged fields': ['{"a":1,~"b":{"c":[1]}}', '{"a":9007199254740993,~"b":{"c":[1]}}'],
  'leaves out a mark that the operator has removed': ['{~"a":1,~"b":2}', '{"a":1,~"b":2}'],
  'unmarks changed and copied fields': ['{~"a":1,"c":3}', '{~"a":2,~"b":1,~"c":3}', '{"a":2,"b":1,"c":3}'],
  'passes the mark of a section on': ['{~"a":{"b":1,"c":{"d":2}}}', '{~"a":{"b":0, "c":{"d":2}}}', '{"a":{"b":0,~"c":{"d":2}}}'],
  'unmarks a list as a whole': ['{~"a":[{"a":1}]}', '{~"a":[{"a":1},2]}', '{"a":[{"a":1},2]}'],
  'takes no text for a name': ['{"a":"\\":{[",~"\\\\":1,~"b":1}', '{"a":"\\":{[",~"\\\\":1,~"b":2}', '{"a":"\\":{[",~"\\\\":1,"b":2}'],
  'keeps a byte order mark': ['{~"a":1,~"b":1}', '\ufeff{~"a":1,~"b":2}', '\ufeff{~"a":1,"b":2}'],
  'leaves other text as it is': ['{~"a":1}', '{~"a":2'],
}

describe('an edit of marked JSON', () => {
  for (const [title, [before, edited, written = edited]] of Object.entries(EDITS))
    it(title, () => expect(unmarkChanges(bytesOf(before), bytesOf(edited))).to.deep.equal(bytesOf(written)))
})
