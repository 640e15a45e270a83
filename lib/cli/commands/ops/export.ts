/** `vivarium export`. */
import { command, OPTIONAL_PATH } from '../../command.ts'
import { forceFlag, refuseOtherFile } from '../../output-file.ts'
import { serverFlags } from '../../server-flags.ts'

export const exportTree = command({
  name: 'export',
  summary: 'writes a subtree as lines of JSON, for import',
  details:
    'The export has the data, the ACL and the Stat of each znode. Ephemeral znodes are left out.\n' +
    'Without FILE, or with -, it goes to standard output. An earlier export is replaced only by a complete one.',
  operands: [OPTIONAL_PATH, { name: 'FILE', kind: 'file', optional: true }],
  flags: { 'no-acl': { help: 'leaves ACLs out' }, ...forceFlag, ...serverFlags },
  examples: ['vivarium export /app app.jsonl', 'vivarium export / --server zk1:2181 | gzip > all.jsonl.gz'],
  async run(call) {
    const { out, signal } = call
    const [path = call.workingPath ?? '/', file = '-'] = call.operands
    const { copyFromEnsemble } = await import('../../migration/ensemble-reader.ts')
    const { beginsAsExport, exportLines } = await import('../../migration/export-file.ts')
    const { blocksOf, printLines, saveFile } = await import('../../migration/export-output.ts')
    if (file !== '-' && !call.flags.force) await refuseOtherFile(file, 'an export', beginsAsExport)
    const copy = await copyFromEnsemble(await call.connect(), path, { acls: !call.flags['no-acl'], signal })
    out.notes(copy.notes)
    if (file === '-') return printLines(exportLines(copy), out, signal)
    await saveFile(blocksOf(exportLines(copy)), file, signal)
    const znodes = copy.znodes.size
    out.result({ path, file, znodes }, `exported ${path} to ${file}; znodes: ${znodes}`)
  },
})
