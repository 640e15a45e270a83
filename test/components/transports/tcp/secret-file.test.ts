/** The forms of a secret file, its changes, and what they do to connections. The tests call `poll` themselves. */
import { mkdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { inspect } from 'node:util'
import { expect } from 'chai'
import type { Logger } from '../../../../lib/index.ts'
import type { Recorder } from '../../../../lib/testing/compliance/transport-bench.ts'
import { tcp } from '../../../../transports/tcp/index.ts'
import { METHODS } from '../../../../transports/tcp/nonce.ts'
import { SecretFile } from '../../../../transports/tcp/secret-file.ts'
import { SharedSecret } from '../../../../transports/tcp/shared-secret.ts'
import { resolveTcpOptions } from '../../../../transports/tcp/tcp-options.ts'
import { TcpTransport } from '../../../../transports/tcp/tcp-transport.ts'
import { loggerWith } from '../../../support/peers/loggers.ts'
import { NEW, OLD, ON_NODE, OTHER, SecretBench } from '../../../support/peers/secret-transports.ts'
import { testFolder } from '../../../support/temporary-folders.ts'
import { until } from '../../../support/until.ts'

const utf16 = (text: string) => Buffer.from(text, 'utf16le')
const areThese = (secrets: readonly SharedSecret[], texts: readonly string[]) =>
  secrets.length === texts.length && texts.every((text, i) => secrets[i]!.equals(new SharedSecret(Buffer.from(text))))
/** What release 0.2 made of a file. */
const formerSecret = (content: string | Buffer) => Buffer.from(content).toString().trim()

describe('a secret file', () => {
  let folder: string
  let path: string
  beforeEach(() => {
    folder = testFolder()
    path = join(folder, 'secret')
  })

  const opened = (content: string | Buffer) => {
    writeFileSync(path, content)
    return new SecretFile(path)
  }

  const WRAPPED = `${OLD}\n${OTHER}\nAA==`
  for (const [form, content, listed] of [
    ['one line', `  ${OLD} \n\n`, [OLD]],
    ['a byte order mark and CRLF', `\ufeff${OLD}\r\n`, [OLD]],
    ['one line that looks like a comment', `# ${OLD}`, [`# ${OLD}`]],
    ['two lines', `${NEW}\n${OLD}\n`, [NEW, OLD]],
    ['two joined files of Windows', `\ufeff${NEW}\r\n\ufeff${OLD}\r\n`, [NEW, OLD]],
    ['UTF-16', utf16(`\ufeff${NEW}\r\n${OLD}\r\n`), [NEW, OLD]],
    ['big-endian UTF-16', utf16(`\ufeff${OLD}\r\n`).swap16(), [OLD]],
    ['UTF-16 without a byte order mark', utf16(`${OLD}\n`), [OLD]],
    ['an empty line before a secret of several lines', `${NEW}\r\n\r\n${WRAPPED}\n`, [NEW, WRAPPED]],
    ['three lines', `${NEW}\n${OLD}\n${OTHER}`, []],
    ['a short second line', `${OLD}\nAA==\n`, []],
    ['a comment', `# the secret of the peers\n${OLD}`, []],
    ['random bytes with a line end', Buffer.from([...Array(6).fill(0xf9), 10, ...Array(25).fill(0x81)]), []],
  ] as const) {
    it(`with ${form} lists ${listed.length}, and has the secret of release 0.2`, () => {
      const { secrets, warnings } = opened(content)
      expect(areThese(secrets, [...new Set([...listed, formerSecret(content)])])).to.equal(true)
      expect(warnings).to.have.length(listed.length === 0 ? 1 : 0)
    })
  }

  it('is refused at the start if it is missing, a folder, empty or too short', () => {
    expect(() => tcp({ port: 0, secretFile: path })).to.throw(/BAD_OPTIONS.*secret cannot be read: ENOENT/)
    expect(() => tcp({ port: 0, secretFile: folder })).to.throw(/BAD_OPTIONS.*cannot be read/)
    for (const content of ['', '\n', 'only 13 bytes\n']) expect(() => opened(content)).to.throw(/BAD_OPTIONS.*16 bytes/)
  })

  it('lists its lines, and not the whole text that it accepts too', () => {
    const listed = (content: string) =>
      new TcpTransport(resolveTcpOptions({ port: 0, secretFile: opened(content).path })).listedKeys()!.length
    expect([OLD, `${NEW}\n${OLD}`, `# a comment\n${OLD}`].map(listed)).to.deep.equal([1, 2, 1])
  })

  describe('that changes', () => {
    let file: SecretFile
    let changes: (readonly SharedSecret[])[]
    let logged: string[]
    const write = (level: string) => (message: string, fields: unknown) =>
      void logged.push(`${level} ${message} ${inspect(fields, { breakLength: 999 })}`)
    const logger: Logger = loggerWith({ info: write('info'), warn: write('warn') })
    const poll = async (times: number) => {
      for (let i = 0; i < times; i++) await file.poll(secrets => changes.push(secrets), logger)
    }
    beforeEach(() => {
      changes = []
      logged = []
    })

    it('is followed through the links that Kubernetes swaps', async () => {
      const publish = (version: string, content: string) => {
        mkdirSync(join(folder, version))
        writeFileSync(join(folder, version, 'secret'), content)
        symlinkSync(version, join(folder, '..data_tmp'))
        renameSync(join(folder, '..data_tmp'), join(folder, '..data'))
      }
      publish('..1', OLD)
      symlinkSync(join('..data', 'secret'), path)
      file = new SecretFile(path)
      publish('..2', NEW)
      rmSync(join(folder, '..1'), { recursive: true })
      await poll(4)
      expect(changes.map(secrets => areThese(secrets, [NEW]))).to.deep.equal([true])
      expect(logged.join('\n')).to.match(/^warn .* lost all its former .*\ninfo read the secret file .*secrets: 1 }$/)
    })

    it('gets a warning only if it keeps none of the secrets that were in use last', async () => {
      file = opened(OLD)
      const warned: boolean[] = []
      for (const content of [`${NEW}\n${OLD}`, NEW, OLD]) {
        writeFileSync(path, content)
        await poll(2)
        warned.push(logged.splice(0).some(line => line.startsWith('warn')))
      }
      expect([warned, changes.length]).to.deep.equal([[false, false, true], 3])
    })

    it('counts for nothing while it is being written', async () => {
      file = opened(OLD)
      for (const content of ['', NEW, `${NEW}\n${OLD.slice(0, -1)}`, `${NEW}\n${OLD}`]) {
        writeFileSync(path, content)
        await poll(1)
      }
      expect([changes, logged]).to.deep.equal([[], []])
      await poll(1)
      expect(areThese(changes[0]!.slice(0, 2), [NEW, OLD])).to.equal(true)
    })

    for (const [what, spoil] of Object.entries({
      missing: () => rmSync(path),
      empty: () => writeFileSync(path, ''),
      'a list of three': () => writeFileSync(path, `${NEW}\n${OLD}\n${OTHER}`),
      'a list with a short secret': () => writeFileSync(path, `short\n${OLD}`),
    })) {
      it(`keeps the secrets and warns once while it is ${what}`, async () => {
        file = opened(OLD)
        spoil()
        await poll(5)
        expect(changes).to.deep.equal([])
        expect(logged.join('\n')).to.match(/^warn the secret file is not usable.*$/)
        for (const secret of [OLD, NEW]) expect(logged.join()).to.not.include(secret)
        writeFileSync(path, NEW)
        await poll(2)
        expect(changes).to.have.length(1)
      })
    }
  })

  describe('and the connections', () => {
    let bench: SecretBench
    beforeEach(() => {
      bench = new SecretBench()
    })
    afterEach(() => bench.close())

    /** A listening transport with the secret OLD, and a function that makes it read other content at once. */
    async function member(name: string, methods: number = ON_NODE) {
      const secretFile = join(folder, name)
      writeFileSync(secretFile, OLD)
      const options = { ...resolveTcpOptions({ port: 0, secretFile }), methods }
      const file = options.secretFile!
      let apply = (_: readonly SharedSecret[]) => {}
      file.follow = changed => {
        apply = changed
      }
      const transport = await bench.listen(new TcpTransport(options))
      const read = async (...secrets: string[]) => {
        writeFileSync(secretFile, secrets.join('\n'))
        for (const _ of ['read', 'confirm']) await file.poll(apply, loggerWith())
      }
      return { transport, read }
    }

    /** A frame each way, behind all that the transports have sent. */
    async function talk({ near, far }: { near: Recorder; far: Recorder }) {
      for (const [from, to] of [
        [near, far],
        [far, near],
      ] as const) {
        const count = to.frames.length + 1
        from.send('still here')
        await to.hasFrames(count)
        expect(to.texts().at(-1)).to.equal('still here')
      }
    }

    for (const order of ['0101', '0110', '1001', '1010'])
      for (const [method, flag] of Object.entries(METHODS))
        it(`T2: one with ${method} outlives two rotations in the order ${order}`, async () => {
          const members = [await member('one', flag), await member('two')]
          const link = await bench.link(members[0]!.transport, members[1]!.transport)
          for (const rotation of [[NEW, OLD] as const, [OTHER, NEW] as const])
            for (const [step, index] of [...order].entries()) {
              await members[Number(index)]!.read(...(step < 2 ? rotation : [rotation[0]]))
              await talk(link)
              await bench.link(members[1]!.transport, members[0]!.transport)
            }
        })

    for (const side of ['near', 'far'] as const)
      it(`one ends when its ${side} side withdraws the only secret of the other`, async () => {
        const [one, two] = [await member('one'), await member('two')]
        const link = await bench.link(one.transport, two.transport)
        const { read } = side === 'near' ? one : two
        await read(NEW, OLD)
        await talk(link)
        await read(NEW)
        await until('closed', () => link.near.closings.length === 1 && link.far.closings.length === 1)
        expect(String(link[side].closings[0])).to.match(/HANDSHAKE_REFUSED.*secret that is withdrawn/)
        await bench.refusal(one.transport, two.transport)
      })
  })
})
