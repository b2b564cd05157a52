// Three network namespaces on a bridge, with a small file system each. It needs root, `ip` and `nft`, and has to
// run in namespaces of its own (`unshare --net --mount`), with which all of it goes away.

import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, statfsSync } from 'node:fs'
import { networkInterfaces } from 'node:os'
import type { Machine, TestNode } from './cluster.ts'

function run(line: string): void {
  const [program = '', ...args] = line.split(' ')
  execFileSync(program, args)
}

export function createMachines(): Machine[] {
  if (Object.keys(networkInterfaces()).some((name) => name !== 'lo')) {
    throw new Error('partitions need namespaces of their own: run this by `unshare --net --mount`')
  }
  mkdirSync('/run/netns', { recursive: true })
  run('mount -t tmpfs none /run/netns')
  run('ip link add switch up type bridge')
  run('ip address add 10.18.0.100/24 dev switch')
  return [1, 2, 3].map((number) => {
    const host = `10.18.0.${number}`
    run(`ip netns add ${host}`)
    run(`ip link add port${number} up master switch type veth peer name eth0 netns ${host}`)
    run(`ip -n ${host} address add ${host}/24 dev eth0`)
    for (const device of ['lo', 'eth0']) run(`ip -n ${host} link set ${device} up`)
    nft(host, 'add table ip faults')
    nft(host, 'add chain ip faults input { type filter hook input priority 0 ; }')
    return { host, prefix: ['nsenter', `--net=/run/netns/${host}`] }
  })
}

/** Packets from `from` do not reach `to` any more. */
export function dropPackets(from: TestNode, to: TestNode): void {
  nft(to.host, `add rule ip faults input ip saddr ${from.host} drop`)
}

export function heal(nodes: readonly TestNode[]): void {
  for (const { host } of nodes) nft(host, 'flush chain ip faults input')
}

export function mountDisk({ dataDir }: TestNode): void {
  mkdirSync(dataDir)
  run(`mount -t tmpfs -o size=2g none ${dataDir}`)
}

export function unmountDisk({ dataDir }: TestNode): void {
  run(`umount --lazy ${dataDir}`)
}

/** Shrinks the file system to what it holds, or gives it its size back. */
export function setDiskFull(node: TestNode, isFull: boolean): void {
  const { blocks, bfree, bsize } = statfsSync(node.dataDir)
  const size = isFull ? (blocks - bfree + 2) * bsize : '2g'
  // It fails if the node has written more meanwhile.
  const { status } = spawnSync('mount', ['-o', `remount,size=${size}`, node.dataDir])
  if (status !== 0) setDiskFull(node, isFull)
}

function nft(host: string, command: string): void {
  run(`nsenter --net=/run/netns/${host} nft ${command}`)
}
