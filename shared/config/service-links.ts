// Kubernetes gives each pod variables for all Services of its namespace. Those of a Service named warren-cluster,
// such as WARREN_CLUSTER_PORT=tcp://10.0.0.1:5672, look like settings.

type Environment = Readonly<Record<string, string | undefined>>

export function isServiceLink(name: string, env: Environment): boolean {
  if (/_PORT_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?$/.test(name)) return true
  const [, service] = /^(.+)_SERVICE_(?:HOST|PORT(?:_.+)?)$/.exec(name) ?? []
  return [name, `${service}_PORT`].some(
    (each) => each.endsWith('_PORT') && /^(tcp|udp|sctp):\/\//.test(env[each] ?? ''),
  )
}
