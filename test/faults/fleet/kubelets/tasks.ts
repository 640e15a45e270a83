/** Types the commands of docs/operating/tasks.md. The image has no shell. The cluster has no S3 for a move. */
import { doesNotMatch, match } from 'node:assert/strict'
import { programsOf } from '../../../docs/markdown.ts'
import { textOf } from '../../../docs/page-list.ts'
import { type Cluster, LIMIT_MS } from './cluster.ts'

const page = textOf('docs/operating/tasks.md')
const [definition, ...tasks] = [...page.matchAll(/^```sh\n([^`]+)```/gm)].map(found => found[1]!)
const task = (words: string) => tasks.find(text => text.includes(words))!

export const MIGRATION = programsOf(page)[0]!.text

const STAGING = `kubectl create namespace staging
kubectl create -n staging secret generic shop --from-literal=secret="$(openssl rand -base64 32)"
kubectl apply -n staging -f app/node_modules/vivarium/examples/deploy/kubernetes.yaml --dry-run=client -o yaml |
  sed 's,/app/service.js,/app/node_modules/vivarium/dist/examples/deploy/service.js,' | kubectl apply -f -
kubectl rollout -n staging status deploy/shop`

export async function runTasks(cluster: Cluster): Promise<void> {
  const type = (commands: string) => cluster.shell(definition + commands)
  match(await type(task('retries')), /applied/)
  match(await type(task('holders').replace('/report', '/kept')), /holds/)
  match(await type(task('/metrics')), /vivarium_requests_total/)
  match(await type(task('undo')), /retries/)
  match(await type(task('status')), /leader/)

  await type(`vivarium create /tenants/ada '{}' --parents`)
  doesNotMatch(await type(task('migrate.mjs')), /ENOENT/)
  match(await type('vivarium get /tenants/ada'), /free/)
  await type(`vivarium set /tenants/ada '{}'`)
  await migrateAsJob(cluster)
  // No backup is ten minutes old yet, so the delete comes between the two commands.
  // Under the load, the latest backup can be newer than the command's start, so the time is ahead.
  const soon = new Date(Date.now() + LIMIT_MS).toISOString()
  await type(task('--before').replace('10m', soon).replace('\n', '\nvivarium delete /tenants --recursive\n'))
  match(await type('vivarium get /tenants/ada'), /free/)

  // The second fleet runs the plain example, because the holder of its lock would count as a second one.
  await type(STAGING)
  await type(task('staging'))
  match(await cluster.shell(`${definition!.replace('-i', '-n staging')}vivarium get /tenants/ada`), /free/)
  await cluster.kubectl('delete -n staging deploy/shop --cascade=foreground')
}

/** The Job has the variables, the secret and the service account of the Deployment. */
async function migrateAsJob(cluster: Cluster): Promise<void> {
  const pod = JSON.parse(await cluster.kubectl('get deploy/shop -o json')).spec.template.spec
  const [{ name, image, env, volumeMounts }] = pod.containers
  const [vivarium] = /node \S+main\.js/.exec(definition!)!
  const command = task('migrate.mjs').trim().replace('vivarium', vivarium).split(' ')
  const spec = { ...pod, restartPolicy: 'Never', containers: [{ name, image, env, volumeMounts, command }] }
  const job = { apiVersion: 'batch/v1', kind: 'Job', metadata: { name }, spec: { backoffLimit: 0, template: { spec } } }
  await cluster.shell(`echo '${JSON.stringify(job)}' | kubectl create -f -`)
  await cluster.kubectl(`wait job/${name} --for=condition=complete --timeout=${LIMIT_MS}ms`)
  await cluster.kubectl(`delete job/${name} --cascade=foreground`)
}
