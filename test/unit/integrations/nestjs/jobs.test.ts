import { Controller, Inject, Injectable, Module, type ModuleMetadata, type Provider, Scope } from '@nestjs/common'
import { expect } from 'chai'
import { BehaviorSubject, defer, Observable } from 'rxjs'
import * as z from 'zod'
import { Client, json, type Settings, type StartedClient, text } from '../../../../lib/index.ts'
import { scheduleArguments } from '../../../../lib/integrations/nestjs/cron-options.ts'
import {
  type CronTime,
  FleetCron,
  type FleetCronOptions,
  getSettingsToken,
  OnLeader,
  QueueWorker,
  VivariumModule,
} from '../../../../lib/integrations/nestjs/index.ts'
import { type Ensemble, VivariumTestingModule } from '../../../../lib/integrations/nestjs/testing/index.ts'
import { aborted } from '../../../../lib/platform/waits.ts'
import { type CheckedItem, Queue, type QueueItem, Schedule } from '../../../../lib/recipes/index.ts'
import { cronTimes } from '../../../../lib/recipes/schedule/cron-times.ts'
import { openEnsemble } from '../../../../lib/testing/index.ts'
import { applications, decorate, jobClass } from '../../../support/peers/nest-application.ts'
import { refused } from '../../../support/refusal.ts'
import { turns } from '../../../support/until.ts'

const EACH_SECOND = '* * * * * *'
/** A Tuesday. */
const NOW = Date.parse('2023-11-14T22:13:20Z')

describe('the jobs of a Nest application', () => {
  const { boot, log } = applications()
  let ensemble: Ensemble
  beforeEach(async () => {
    ensemble = await openEnsemble(3)
  })
  afterEach(() => ensemble.close())

  const bootOn = (member: number, providers: Provider[], { imports = [], ...rest }: ModuleMetadata = {}) =>
    boot({ imports: [VivariumTestingModule.forRoot({ ensemble, member }), ...imports], providers, ...rest })
  const fleet = async (provider: (member: number) => Provider) => [
    await bootOn(1, [provider(1)]),
    await bootOn(2, [provider(2)]),
    await bootOn(3, [provider(3)]),
  ]
  const sleep = (ms: number) => ensemble.advance(ms)

  describe('@FleetCron', () => {
    it('runs each tick once among three instances, across a shutdown and a kill', async () => {
      const runs: { member: number; due: number }[] = []
      const apps = await fleet(member =>
        jobClass(FleetCron('/schedules/tick', EACH_SECOND), ({ due }) => runs.push({ member, due: due.getTime() })),
      )
      await ensemble.until(() => runs.length === 5)
      await apps[runs[4]!.member - 1]!.close()
      await ensemble.until(() => runs.length === 10)
      expect(runs.map(({ due }) => (due - runs[0]!.due) / 1000)).to.deep.equal([0, 1, 2, 3, 4, 5, 6, 7, 8, 9])
      await sleep(500)
      ensemble.kill(runs[9]!.member)
      await ensemble.until(() => runs.length === 15)
      expect(new Set(runs.map(({ due }) => due)).size).to.equal(15)
      expect(new Set(runs.map(({ member }) => member)).size).to.equal(3)
      expect(log.lines).to.have.length(1)
      expect(log.lines[0]).to.match(/^warn \[Vivarium\] Jobs.run stops, because the client has ended/)
    })

    it('runs when another instance has changed a setting and triggers it', async () => {
      const defaults = { batch: 1 }
      const imports = [VivariumModule.registerSettings('shop', '/config/shop', { defaults })]
      const shopOf = (app: typeof web) => app.get<Settings<typeof defaults>>(getSettingsToken('shop'))
      const batches: number[] = []
      const job = jobClass(FleetCron('/schedules/tick', '0 0 1 7 *'), () => batches.push(shopOf(worker).value.batch))
      const worker = await bootOn(1, [job], { imports })
      const web = await bootOn(2, [], { imports })
      await shopOf(web).change({ batch: 50 })
      await (await Schedule.open(web.get(Client), '/schedules/tick', '0 0 1 7 *')).trigger()
      await ensemble.until(() => batches.length > 0)
      expect([batches, log.lines]).to.deep.equal([[50], []])
    })

    it('follows an observable of its provider, as a worker does with its concurrency', async () => {
      class Jobs {
        readonly cron$ = new BehaviorSubject<string | undefined>(undefined)
        readonly limit$ = new BehaviorSubject(0)
        readonly calls = new Set<string>()
        tick = 0
        report() {
          this.tick++
        }
        send() {
          this.calls.add('send')
        }
      }
      decorate(
        Jobs,
        'report',
        FleetCron('/schedules/tick', (jobs: Jobs) => jobs.cron$),
      )
      decorate(Jobs, 'send', QueueWorker('/mails', { concurrency: (jobs: Jobs) => jobs.limit$ }))
      await new Queue(await ensemble.client(1, { codec: json }), '/mails').put(1)
      const jobs = (await bootOn(1, [Jobs])).get(Jobs)
      await sleep(5000)
      expect([jobs.tick, jobs.calls.size]).to.deep.equal([0, 0])
      jobs.cron$.next('@secondly')
      jobs.limit$.next(1)
      await sleep(3000)
      expect([jobs.tick, jobs.calls.size]).to.deep.equal([3, 1])
    })

    it('refuses a function that gives no observable, and a generator method', async () => {
      await refused(bootOn(1, [jobClass(FleetCron('/a', () => undefined as never))]), 'BAD_ARGUMENTS')
      class Jobs {
        async *run() {}
      }
      expect(() => decorate(Jobs, 'run', FleetCron('/a', '@daily'))).to.throw('generator function')
    })

    /** The due times within ten days. */
    const dueTimes = (time: CronTime, options: FleetCronOptions) => {
      const times: string[] = []
      const [cron, given] = scheduleArguments(time, options)
      const { next } = cronTimes(cron as string, given.timeZone ?? 'UTC')
      for (let due = next(NOW); due !== undefined && due < NOW + 10 * 86_400_000; due = next(due))
        times.push(new Date(due).toISOString().slice(8, 19))
      return times
    }

    it('reads the days, the offset and a date as @Cron does', () => {
      expect(dueTimes('0 0 */1 * 5', {})).to.deep.equal(['17T00:00:00', '24T00:00:00'])
      expect(dueTimes('0 0 0 20 * 1-7', {})).to.deep.equal(['20T00:00:00'])
      expect(dueTimes('0 0 20 * SAT', {})).to.deep.equal(['18T00:00:00', '20T00:00:00'])
      expect(dueTimes('0 0 20 * *', { utcOffset: -210 })).to.deep.equal(['20T03:30:00'])
      const date = new Date('2023-11-16T01:02:02.5Z')
      for (const time of [date, { toJSDate: () => date }])
        expect(dueTimes(time, { timeZone: 'Asia/Tokyo' })).to.deep.equal(['16T01:02:03'])
    })

    it('takes the options of @Cron', async () => {
      const ran = new Set<string>()
      const job = (name: string, options: FleetCronOptions) =>
        jobClass(FleetCron(`/schedules/${name}`, '0/1 * * * * *', options), () => ran.add(name))
      await bootOn(1, [
        job('plain', { name: 'a', utcOffset: 60, unrefTimeout: true, waitForCompletion: true, threshold: 250 }),
        job('disabled', { disabled: true }),
        job('delayed', { initialDelay: 10_000, timeZone: 'local' }),
      ])
      await sleep(9_000)
      expect([...ran]).to.deep.equal(['plain'])
      await sleep(3_000)
      expect([...ran]).to.deep.equal(['plain', 'delayed'])
    })

    it('refuses what @Cron cannot mean', async () => {
      const wrong: [CronTime, object][] = [
        ['@daily', { utcOffset: 60, timeZone: 'UTC' }],
        ['@daily', { utcOffset: 1440 }],
        ['@daily', { disabled: 'false' }],
        ['@daily', { initialDelay: -1 }],
        [new Date(Number.NaN), {}],
        [{} as Date, {}],
      ]
      for (const [time, options] of wrong)
        await refused(bootOn(1, [jobClass(FleetCron('/a', time, options))]), 'BAD_ARGUMENTS')
    })

    it('logs an error on one line with its stack, keeps it as the outcome, and runs again', async () => {
      const error = new Error('no\nstock')
      const app = await bootOn(1, [jobClass(FleetCron('/schedules/tick', EACH_SECOND), () => Promise.reject(error))])
      await ensemble.until(() => log.lines.length === 2)
      expect(log.lines[0]).to.equal('error [Vivarium] Jobs.run failed path=/schedules/tick error="Error: no\\nstock"')
      expect(log.stacks[1]).to.equal(error.stack)
      const { value } = await app.get(Client).get('/schedules/tick/state')
      expect(value).to.nested.include({ 'last.outcome': 'failed' })
    })

    it('logs the errors inside an error, with their stacks', async () => {
      const inner = new Error('no route')
      const job = () => Promise.reject(new AggregateError([inner], 'all failed'))
      await bootOn(1, [jobClass(FleetCron('/schedules/tick', EACH_SECOND), job)])
      await ensemble.until(() => log.lines.length > 0)
      expect(log.lines[0]).to.include('error="AggregateError: all failed: no route"')
      expect(log.stacks[0]).to.include(`caused by ${inner.stack}`)
    })

    it('logs each failure of its recipe, and starts once the cause is gone', async () => {
      const other = await ensemble.client(1, { codec: json })
      await other.create('/schedules', null, { ephemeral: true })
      let runs = 0
      await bootOn(1, [jobClass(FleetCron('/schedules/tick', EACH_SECOND), () => runs++)])
      await ensemble.until(() => log.lines.length === 2)
      expect(log.lines[1]).to.match(/Jobs.run failed, and starts again in 2000 ms .*NO_CHILDREN_FOR_EPHEMERALS/)
      await other.close()
      await ensemble.until(() => runs > 0)
    })
  })

  describe('@OnLeader', () => {
    it('keeps the leadership after the method has returned, until the instance is cut off', async () => {
      const events: string[] = []
      await fleet(member =>
        jobClass(OnLeader('/jobs/import'), lease => {
          events.push(`${member} leads`)
          lease.signal.addEventListener('abort', () => events.push(`${member} stops`))
        }),
      )
      await sleep(30_000)
      expect(events).to.have.length(1)
      const first = Number.parseInt(events[0]!, 10)
      const others = [1, 2, 3].filter(member => member !== first)
      ensemble.partition([[first], others])
      await ensemble.until(() => events.length === 3)
      expect(events[1]).to.equal(`${first} stops`)
      expect(events[2]).to.be.oneOf(others.map(member => `${member} leads`))
      ensemble.heal()
    })

    it('passes the leadership on after an error, and contends again with a back-off', async () => {
      const leaders: number[] = []
      await fleet(member =>
        jobClass(OnLeader('/jobs/import'), () => {
          if (leaders.push(member) <= 4) throw new Error('no feed')
        }),
      )
      await sleep(30_000)
      expect(leaders).to.have.length(5).and.include.members([1, 2, 3])
      const delays = log.lines.map(line => /^error .* starts again in (\d+) ms .*no feed/.exec(line)?.[1])
      expect(delays).to.deep.equal(['1000', '1000', '1000', '2000'])
    })
  })

  describe('@QueueWorker', () => {
    it('shares the items among the instances, and gets a failed item again', async () => {
      const done: string[] = []
      const members = new Set<number>()
      await fleet(member =>
        jobClass(QueueWorker('/queues/mails', { codec: text }), async ({ value, deliveries }) => {
          if (value === 'b' && deliveries === 1) throw new Error('mailbox full')
          await new Promise<void>(resolve => ensemble.clockOf(member).schedule(500, resolve))
          members.add(member)
          done.push(value!)
        }),
      )
      const queue = new Queue(await ensemble.client(1, { codec: text }), '/queues/mails')
      await queue.putAll([...'abcdef'])
      await sleep(10_000)
      expect(done.sort().join('')).to.equal('abcdef')
      expect(members.size).to.equal(3)
      expect(await queue.size()).to.equal(0)
      expect(log.lines).to.deep.equal([
        'error [Vivarium] Jobs.run failed path=/queues/mails error="Error: mailbox full"',
      ])
    })

    it('takes a schema, attempts and a back-off', async () => {
      const seen: unknown[] = []
      const options = { schema: z.string().transform(text => `<${text}>`), attempts: 2, backoff: 100 }
      const worker = jobClass(QueueWorker('/queues/mails', options), item =>
        seen.push(item.value) === 1 ? item.postpone(100) : Promise.reject(new Error('down')),
      )
      const queue = new Queue((await bootOn(1, [worker])).get(Client), '/queues/mails', options)
      await queue.put('a')
      await sleep(900)
      expect([seen, await queue.discardAll()]).to.deep.equal([['<a>', '<a>', '<a>'], 1])
    })

    it('lets a method rely on the value only under a schema', () => {
      const method = { value: ({ value }: CheckedItem<string>) => value.length }
      QueueWorker('/q', { schema: z.string() })({}, 'send', method)
      QueueWorker('/q', { schema: z.string() })({}, 'send', { value: ({ value }: QueueItem<string>) => value })
      // @ts-expect-error the schema has another output
      QueueWorker('/q', { schema: z.number() })({}, 'send', method)
      // @ts-expect-error an item may be empty
      QueueWorker('/q', { codec: text })({}, 'send', method)
    })

    it('K24: aborts the lease of a running item that is removed, and goes on', async () => {
      const seen: unknown[] = []
      const worker = jobClass(QueueWorker('/q'), ({ value, failures, lease }) => {
        seen.push([value, failures])
        return value === 'stuck' && aborted(lease.signal)
      })
      const queue = new Queue((await bootOn(1, [worker])).get(Client), '/q')
      await queue.putAll(['stuck', 'next'])
      await sleep(100)
      expect(await queue.remove((await queue.items({ status: 'running' }))[0]!, { running: true })).to.equal(true)
      await sleep(100)
      expect([seen.join(), await queue.size()]).to.deep.equal(['stuck,0,next,0', 0])
    })

    it('K21, K22: runs only the last value of a key, and nothing during a pause', async () => {
      const done: unknown[] = []
      const queue = new Queue(await ensemble.client(1, { codec: json }), '/queues/covers')
      await queue.pause()
      await fleet(() => jobClass(QueueWorker('/queues/covers'), ({ value }) => done.push(value)))
      await queue.put('purged', { key: 'b' })
      await sleep(5000)
      expect(await queue.purge()).to.equal(1)
      for (const value of ['first', 'last']) await queue.put(value, { key: 'a' })
      await sleep(5000)
      expect([done, await queue.status('a')]).to.deep.equal([[], 'waiting'])
      await queue.resume()
      await sleep(2000)
      expect([done, await queue.status('a')]).to.deep.equal([['last'], undefined])
    })

    it('processes as many items at once as concurrency says', async () => {
      let begun = 0
      const worker = jobClass(QueueWorker('/queues/mails', { concurrency: 2 }), () => {
        begun++
        return new Promise<void>(resolve => ensemble.clock.schedule(5000, resolve))
      })
      const app = await bootOn(1, [worker])
      await new Queue(app.get<Client<number>>(Client), '/queues/mails').putAll([1, 2, 3])
      await sleep(1000)
      expect(begun).to.equal(2)
      await sleep(10_000)
    })
  })

  it('subscribe to the observable of a method, and log its error', async () => {
    const seen = { items: 0, runs: 0, leaders: 0 }
    const send$ = defer(async () => {
      if (++seen.items === 1) throw new Error('refused')
    })
    const leading$ = new Observable(() => {
      seen.leaders++
      return () => seen.leaders--
    })
    const app = await bootOn(1, [
      jobClass(QueueWorker('/queue'), () => send$),
      jobClass(FleetCron('/tick', EACH_SECOND), () => defer(async () => seen.runs++)),
      jobClass(OnLeader('/observable'), () => leading$),
      jobClass(OnLeader('/subscription'), () => leading$.subscribe()),
    ])
    const queue = new Queue(await ensemble.client(2, { codec: json }), '/queue')
    await queue.put(1)
    await ensemble.until(() => seen.runs === 3)
    expect([seen, await queue.size()]).to.deep.equal([{ items: 2, runs: 3, leaders: 2 }, 0])
    await app.close()
    expect(seen.leaders).to.equal(0)
    expect(log.lines).to.have.length(1)
    expect(log.lines[0]).to.match(/^error .*Jobs.run failed.*refused/)
  })

  it('do not advance virtual time while they wait', async () => {
    const jobs = [FleetCron('/a', EACH_SECOND), OnLeader('/b'), QueueWorker('/c')].map(each => jobClass<never>(each))
    await bootOn(1, jobs)
    await sleep(1500)
    const before = ensemble.clock.now()
    await turns(200)
    expect(ensemble.clock.now() - before).to.be.below(100)
  })

  it('are found in controllers, factories and base classes, under other decorators, and once for an alias', async () => {
    const called: string[] = []
    const leader = (name: string) => jobClass(OnLeader(`/${name}`), () => called.push(name))
    const [InController, Made, Base, Wrapped] = [leader('controller'), leader('made'), leader('base'), leader('lost')]
    Controller()(InController)
    Wrapped.prototype.run = () => called.push('wrapped')
    class Inheriting extends Base {}
    class Overriding extends Base {
      readonly own = 'override'
      override run() {
        called.push(this.own)
      }
    }
    const providers = [
      { provide: 'made', useFactory: () => new Made() },
      { provide: 'alias', useExisting: 'made' },
      { provide: 'bare', useValue: Object.create(null) },
      Inheriting,
      decorate(Overriding, 'run', OnLeader('/override')),
      Wrapped,
    ]
    await bootOn(1, providers, { controllers: [InController] })
    await sleep(1000)
    expect(called.sort()).to.deep.equal(['base', 'controller', 'made', 'override', 'wrapped'])
  })

  it('do not run with jobs: false', async () => {
    const app = await bootOn(1, [jobClass(OnLeader('/jobs/import'))], {
      imports: [VivariumModule.forRoot({ jobs: false })],
    })
    await sleep(1000)
    expect(await app.get(Client).exists('/jobs')).to.equal(undefined)
  })

  describe('at shutdown', () => {
    it('end before a provider of any module is destroyed, and have begun after its bootstrap', async () => {
      const events: string[] = []
      const hooks = (name: string) => ({
        provide: name,
        useValue: {
          async onApplicationBootstrap() {
            await sleep(1000)
            events.push(`${name} is ready`)
          },
          onModuleDestroy: () => events.push(`${name} closes`),
        },
      })
      class Database {}
      Module({ providers: [hooks('database')] })(Database)
      const job = jobClass(OnLeader('/jobs/import'), async ({ signal }) => {
        events.push('job begins')
        await aborted(signal)
        await sleep(100)
        events.push('job ends')
        signal.throwIfAborted()
      })
      const app = await bootOn(1, [job, hooks('root')], { imports: [Database] })
      await sleep(1000)
      await app.close()
      // Their order depends on the version of Nest.
      expect(events.splice(-2)).to.have.members(['root closes', 'database closes'])
      expect(events.join(', ')).to.equal('database is ready, root is ready, job begins, job ends')
      expect(log.lines).to.have.length(1)
      expect(log.lines[0]).to.match(/^log \[Vivarium\] Jobs.run was interrupted/)
    })

    it('get jobStopTimeoutMs, and a warning names the one that ignores its signal', async () => {
      const stuck = jobClass(OnLeader('/jobs/import'), () => new Promise(() => {}))
      const app = await bootOn(1, [stuck], { imports: [VivariumModule.forRoot({ jobStopTimeoutMs: 0 })] })
      await sleep(1000)
      await app.close()
      expect(log.lines).to.deep.equal([
        'warn [Vivarium] Jobs.run did not end within 0 ms (jobStopTimeoutMs); the shutdown continues',
      ])
      const zk = await ensemble.client(1)
      expect(await zk.getChildren('/jobs/import')).to.deep.equal([])
    })
  })

  describe('fail the boot, and none starts,', () => {
    const scoped = (scope: Scope) => {
      const type = jobClass(OnLeader('/a'))
      Injectable({ scope })(type)
      return [type]
    }
    const dependent = () => {
      const type = jobClass(OnLeader('/a'))
      Inject('user')(type, undefined, 0)
      return [type, { provide: 'user', scope: Scope.REQUEST, useFactory: () => 'ada' }]
    }
    const notStatic = /Jobs.run in RootTestModule cannot be a job, because its class is transient or request-scoped/
    const cases: Record<string, readonly [() => Provider[], RegExp]> = {
      'for two jobs with one path': [
        () => [jobClass(FleetCron('/a', '@daily')), jobClass(OnLeader('/a'))],
        /Jobs.run in RootTestModule and Jobs.run in RootTestModule both have the path \/a/,
      ],
      'for a wrong cron expression': [
        () => [jobClass(FleetCron('/a', 'every day'))],
        /@FleetCron on Jobs.run: .*'every day' is not a cron expression/,
      ],
      'for a name instead of a path': [() => [jobClass(OnLeader('import'))], /@OnLeader on Jobs.run: .*path/],
      'for an unknown option': [() => [jobClass(OnLeader('/a', { timeout: 5 } as never))], /timeout is not an option/],
      'for options that are no object': [() => [jobClass(QueueWorker('/a', null as never))], /must be an object/],
      'for a wrong concurrency': [
        () => [jobClass(QueueWorker('/a', { concurrency: 0 }))],
        /@QueueWorker on Jobs.run: .*concurrency must be/,
      ],
      'in a request-scoped provider': [() => scoped(Scope.REQUEST), notStatic],
      'in a transient provider': [() => scoped(Scope.TRANSIENT), notStatic],
      'in a provider that injects a request-scoped one': [dependent, notStatic],
    }
    for (const [name, [providers, message]] of Object.entries(cases))
      it(name, async () => {
        let client: StartedClient | undefined
        const keep = { provide: 'client', inject: [Client], useFactory: (zk: StartedClient) => (client = zk) }
        const error = await refused(bootOn(1, [keep, jobClass(OnLeader('/valid')), ...providers()]), 'BAD_ARGUMENTS')
        expect(error.message).to.match(message)
        expect(client?.signal.aborted, 'the client is closed').to.equal(true)
        await sleep(1000)
        expect(await (await ensemble.client(1)).exists('/valid')).to.equal(undefined)
      })
  })

  it('cannot be static methods', () => {
    expect(() => OnLeader('/a')(class {}, 'run', { value() {} })).to.throw(/must be on a method that is not static/)
  })
})
