"""A real Prometheus reads the broker's metrics, and evaluates what the dashboard RabbitMQ-Overview asks for.

PROMETHEUS           the program
METRICS              host:port of the broker's metrics
AMQP_URL             where messages are sent, so that there is something to see
WARREN_DASHBOARD     the dashboard as a file (number 10991 of grafana.com): then each of its queries is taken
                     as it is. Without it, the metrics that it shows are asked for in the same way.
"""

import json
import os
import socket
import subprocess
import sys
import tempfile
import time
import urllib.parse
import urllib.request

import pika

WAIT_S = 60

GAUGES = """queue_messages_ready queue_messages_unacked global_publishers global_consumers connections channels
queues erlang_uptime_seconds resident_memory_limit_bytes process_resident_memory_bytes disk_space_available_bytes
disk_space_available_limit_bytes process_max_fds process_open_fds""".split()
COUNTERS = """global_messages_received_total global_messages_received_confirm_total global_messages_confirmed_total
global_messages_routed_total global_messages_unroutable_dropped_total global_messages_unroutable_returned_total
global_messages_delivered_total global_messages_delivered_consume_auto_ack_total
global_messages_delivered_consume_manual_ack_total global_messages_delivered_get_auto_ack_total
global_messages_delivered_get_manual_ack_total global_messages_get_empty_total global_messages_redelivered_total
global_messages_acknowledged_total queues_declared_total queues_created_total queues_deleted_total
channels_opened_total channels_closed_total connections_opened_total connections_closed_total
channel_messages_unroutable_dropped_total channel_messages_unroutable_returned_total
message_size_bytes_sum message_size_bytes_count""".split()
JOIN = ' * on(instance, job) group_left(rabbitmq_cluster, rabbitmq_node) rabbitmq_identity_info{rabbitmq_node!=""}'


def known_queries():
    """The queries for the metrics above."""
    found = {name: f"sum(rabbitmq_{name}{JOIN}) by(rabbitmq_node)" for name in GAUGES}
    for name in COUNTERS:
        found[name] = f"sum(rate(rabbitmq_{name}[$__rate_interval]){JOIN}) by(rabbitmq_node) > 0"
    return found


def dashboard_queries(path):
    """The queries of a dashboard's panels."""
    found = {}

    def look(panels):
        for panel in panels:
            for target in panel.get("targets", []):
                found[f"{panel.get('title') or panel['type']} ({target['refId']})"] = target["expr"]
            look(panel.get("panels", []))

    with open(path, encoding="utf-8") as file:
        look(json.load(file)["panels"])
    return found


def free_port():
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


def make_traffic(url):
    """Does everything once that one of the metrics counts."""
    connection = pika.BlockingConnection(pika.URLParameters(url))
    channel = connection.channel()
    channel.confirm_delivery()
    queue = channel.queue_declare("", exclusive=True).method.queue
    for size in (10, 500, 5000, 50_000, 500_000):
        channel.basic_publish("", queue, bytes(size))
    channel.basic_publish("amq.fanout", "", b"dropped")
    try:
        channel.basic_publish("amq.fanout", "", b"returned", mandatory=True)
    except pika.exceptions.UnroutableError:
        pass
    first = channel.basic_get(queue)[0]
    channel.basic_reject(first.delivery_tag, requeue=True)
    channel.basic_get(queue, auto_ack=True)
    for auto_ack in (False, True):
        for method, _, _ in channel.consume(queue, auto_ack=auto_ack, inactivity_timeout=5):
            if not auto_ack:
                channel.basic_ack(method.delivery_tag)
            break
        channel.cancel()
    channel.queue_purge(queue)
    channel.basic_get(queue)
    connection.close()


def evaluate(server, query):
    """The values of a query. Raises an error if Prometheus does not understand it."""
    address = f"http://{server}/api/v1/query?{urllib.parse.urlencode({'query': query})}"
    with urllib.request.urlopen(address) as answer:
        result = json.load(answer)["data"]["result"]
    return [float(series["value"][1]) for series in result]


def has_data(server, query):
    return any(value == value for value in evaluate(server, query))  # NaN is no data.


def cluster_of(server):
    address = f"http://{server}/api/v1/query?query=rabbitmq_identity_info"
    with urllib.request.urlopen(address) as answer:
        result = json.load(answer)["data"]["result"]
    return result[0]["metric"]["rabbitmq_cluster"] if result else None


def judge(server, url):
    path = os.environ.get("WARREN_DASHBOARD")
    missing = dashboard_queries(path) if path else known_queries()
    count = len(missing)
    end = time.monotonic() + WAIT_S
    while missing and time.monotonic() < end:
        make_traffic(url)
        time.sleep(1)  # Prometheus reads once a second.
        cluster = cluster_of(server)
        if cluster is None:
            continue
        values = {"$__rate_interval": "10s", "$__range": "30s", "$rabbitmq_cluster": cluster}
        values.update({"$namespace": "", "$endpoint": "aggregated"})
        for title, query in list(missing.items()):
            for name, value in values.items():
                query = query.replace(name, value)
            if has_data(server, query):
                del missing[title]
    print(f"{count - len(missing)} of {count} queries have data")
    for title, query in missing.items():
        print(f"no data: {title}: {query}")
    return not missing


def main():
    port = free_port()
    with tempfile.TemporaryDirectory() as folder:
        job = {"job_name": "broker", "scrape_interval": "1s"}
        job["static_configs"] = [{"targets": [os.environ["METRICS"]]}]
        config = os.path.join(folder, "prometheus.yml")
        with open(config, "w", encoding="utf-8") as file:
            json.dump({"scrape_configs": [job]}, file)  # JSON is YAML, too.
        command = [os.environ["PROMETHEUS"], f"--config.file={config}", f"--storage.tsdb.path={folder}/data"]
        command.append(f"--web.listen-address=127.0.0.1:{port}")
        with open(os.path.join(folder, "log"), "w", encoding="utf-8") as log:
            server = subprocess.Popen(command, stdout=log, stderr=log)
        try:
            wait_for(port, server)
            return judge(f"127.0.0.1:{port}", os.environ["AMQP_URL"])
        finally:
            server.terminate()
            server.wait()


def wait_for(port, server):
    while server.poll() is None:
        try:
            urllib.request.urlopen(f"http://127.0.0.1:{port}/-/ready").close()
            return
        except OSError:
            time.sleep(0.1)
    raise SystemExit("Prometheus did not start")


if __name__ == "__main__":
    sys.exit(0 if main() else 1)
