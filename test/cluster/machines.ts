// Network namespaces on a bridge, with a small file system each. It needs root, `ip`, `nft` and Python, and has to
// run in namespaces of its own (`unshare --net --mount`), with which all of it goes away.

import type { ChildProcess } from 'node:child_process'
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { mkdirSync, rmSync } from 'node:fs'
import { networkInterfaces } from 'node:os'
import { syncFolder } from '../../core/store/files/disk.ts'
import { eventually } from '../support/wait.ts'
import type { Machine, TestNode } from './cluster.ts'

function run(line: string): string {
  const [program = '', ...args] = line.split(' ')
  return execFileSync(program, args, { encoding: 'utf8' })
}

export function createMachines(count = 3): Machine[] {
  if (Object.keys(networkInterfaces()).some((name) => name !== 'lo')) {
    throw new Error('partitions need namespaces of their own: run this by `unshare --net --mount`')
  }
  mkdirSync('/run/netns', { recursive: true })
  run('mount -t tmpfs none /run/netns')
  run('ip link add switch up type bridge')
  run('ip address add 10.18.0.100/24 dev switch')
  return Array.from({ length: count }, (_, index) => {
    const number = index + 1
    const host = `10.18.0.${number}`
    run(`ip netns add ${host}`)
    run(`ip link add port${number} up master switch type veth peer name eth0 netns ${host}`)
    run(`ip -n ${host} address add ${host}/24 dev eth0`)
    for (const device of ['lo', 'eth0']) run(`ip -n ${host} link set ${device} up`)
    nft(host, 'add table ip faults')
    for (const chain of ['input', 'output'])
      nft(host, `add chain ip faults ${chain} { type filter hook ${chain} priority 0 ; }`)
    return { host, prefix: ['nsenter', `--net=/run/netns/${host}`] }
  })
}

/** Packets from `from` do not reach `to` any more. */
export function dropPackets(from: TestNode, to: TestNode): void {
  nft(to.host, `add rule ip faults input ip saddr ${from.host} drop`)
}

/** As on a path whose MTU is too small, and which does not say so. */
export function dropLargePackets(from: TestNode, to: TestNode): void {
  nft(to.host, `add rule ip faults input ip saddr ${from.host} meta length gt 1450 drop`)
}

/** Nothing from `from` reaches the port for nodes of `to`, which can still connect to `from` itself. */
export function closePort(from: TestNode, to: TestNode): void {
  nft(to.host, `add rule ip faults input ip saddr ${from.host} tcp dport ${to.ports.cluster} drop`)
}

/** The nats-server of `to` hears nothing from that of `from`, while the nodes still hear each other. */
export function cutRoute(from: TestNode, to: TestNode): void {
  for (const match of [`dport ${to.ports.cluster + 2}`, `sport ${from.ports.cluster + 2}`])
    nft(to.host, `add rule ip faults input ip saddr ${from.host} tcp ${match} drop`)
}

/** As a firewall does that has lost its state. New connections work. */
export function forgetConnections({ host, ports }: TestNode): void {
  const command = `nsenter --net=/run/netns/${host} ss -Htn state established`
  for (const line of run(command).trim().split('\n')) {
    const [own, other] = [...line.matchAll(/:(\d+)/g)].map(([, port]) => Number(port))
    if (own !== ports.cluster && other !== ports.cluster) continue
    for (const [chain, from, to] of [
      ['input', other, own],
      ['output', own, other],
    ])
      nft(host, `add rule ip faults ${chain} tcp sport ${from} tcp dport ${to} drop`)
  }
}

export function heal(nodes: readonly TestNode[]): void {
  for (const { host } of nodes) nft(host, 'flush table ip faults')
}

/** Not every kernel has netem, so this reads packets from a tun device, and sends them on when they are due. */
const delayLine = `import collections, fcntl, os, select, socket, struct, sys, time
tun = os.open("/dev/net/tun", os.O_RDWR)
fcntl.ioctl(tun, 0x400454CA, struct.pack("16sH22x", b"delay", 0x1001))
out = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_RAW)
out.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, b"eth0")
assert os.system("ip link set delay up && ip route add 10.18.0.0/29 dev delay") == 0
line = collections.deque()
while True:
    if select.select([tun], [], [], 0.005)[0]:
        line.append((time.monotonic() + int(sys.argv[1]) / 1000, os.read(tun, 2000)))
    while line and line[0][0] <= time.monotonic():
        packet = line.popleft()[1]
        if packet[0] >> 4 == 4: out.sendto(packet, (socket.inet_ntoa(packet[16:20]), 0))`

/** Delays what a node sends to the others, until the process that is returned is killed. */
export function delayPackets({ host }: TestNode, ms: number): ChildProcess {
  return spawn('nsenter', [`--net=/run/netns/${host}`, 'python3', '-c', delayLine, String(ms)], {
    stdio: 'inherit',
  })
}

export function losePackets({ host }: TestNode, percent: number): void {
  nft(host, `add rule ip faults input iif eth0 numgen random mod 100 < ${percent} drop`)
}

const imageOf = ({ host }: TestNode): string => `/run/netns/${host}.ext4`

export function createDisk(node: TestNode): void {
  mkdirSync(node.dataDir)
  run(`mkfs.ext4 -q -m 0 ${imageOf(node)} 2g`)
  run(`mount -o loop ${imageOf(node)} ${node.dataDir}`)
}

/** A small disk that needs no machines, only `unshare --mount`. */
export function createMemoryDisk({ dataDir }: TestNode, mebibytes: number): void {
  mkdirSync(dataDir)
  run(`mount -t tmpfs -o size=${mebibytes}m,mode=700 none ${dataDir}`)
}

export function unmountDisk({ dataDir }: TestNode): void {
  run(`umount --lazy ${dataDir}`)
}

/** EXT4_IOC_SHUTDOWN without a flush of the journal, and only ever on a loop device. */
const shutDown = `import fcntl, os, struct, sys
folder = os.open(sys.argv[1], os.O_RDONLY)
assert os.path.ismount(sys.argv[1]) and os.major(os.fstat(folder).st_dev) == 7
fcntl.ioctl(folder, 0x8004587D, struct.pack("I", 2))`

/** Kills the processes of these machines, and takes from their disks all that was not synced. */
export async function cutPower(nodes: readonly TestNode[]): Promise<void> {
  await Promise.all(nodes.map((node) => node.killMachine()))
  for (const { dataDir } of nodes) execFileSync('python3', ['-c', shutDown, dataDir])
  for (const node of nodes) {
    await eventually('the disk is unused', () => spawnSync('umount', [node.dataDir]).status === 0)
    run(`mount -o loop ${imageOf(node)} ${node.dataDir}`)
  }
}

export function setDiskFull({ dataDir }: TestNode, isFull: boolean): void {
  // It fails when it has taken all that is free.
  if (isFull) spawnSync('fallocate', ['--length', '2g', `${dataDir}/filler`])
  else {
    rmSync(`${dataDir}/filler`, { force: true })
    // Otherwise a power loss could bring the file back.
    syncFolder(dataDir)
  }
}

/** All writes hang meanwhile. */
export function setDiskStalled({ dataDir }: TestNode, isStalled: boolean): void {
  run(`fsfreeze --${isStalled ? 'freeze' : 'unfreeze'} ${dataDir}`)
}

function nft(host: string, command: string): void {
  run(`nsenter --net=/run/netns/${host} nft ${command}`)
}
