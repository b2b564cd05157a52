"""Judges the HTTP API with amqpstorm, which also opens the connections that it looks at."""

import os
import time

import amqpstorm
from amqpstorm.management import ApiError, ManagementApi

URL = f"http://{os.environ['MANAGEMENT_ADDRESS']}"
api = ManagementApi(URL, "guest", "guest")


def eventually(what, condition):
    deadline = time.monotonic() + 20
    while time.monotonic() < deadline:
        if condition():
            return
        time.sleep(0.05)
    raise AssertionError(what)


assert api.whoami()["name"] == "guest"
assert api.aliveness_test("/")["status"] == "ok"
assert api.overview()["node"] in [node["name"] for node in api.nodes()]
assert api.node(api.nodes()[0]["name"])["running"] is True

api.virtual_host.create("market")
api.user.create("bea", "secret", tags="management")
api.user.set_permission("bea", "market", configure_regex=".*", write_regex=".*", read_regex=".*")
assert api.user.get_permission("bea", "market")["configure"] == ".*"

api.queue.declare("orders", virtual_host="market", durable=True)
api.exchange.declare("events", "topic", virtual_host="market", durable=True)
api.queue.bind("orders", exchange="events", routing_key="new", virtual_host="market")
api.basic.publish("apples", "new", exchange="events", virtual_host="market", properties={"app_id": "a"})
(message,) = api.basic.get("orders", virtual_host="market", requeue=True)
assert message.body == "apples" and message.properties["app_id"] == "a", message.to_dict()
assert len(api.queue.bindings("orders", virtual_host="market")) == 2
api.queue.unbind("orders", exchange="events", routing_key="new", virtual_host="market")

connection = amqpstorm.UriConnection(os.environ["AMQP_URL"])
channel = connection.channel()
channel.queue.declare("watched")
channel.basic.consume(lambda message: None, "watched", consumer_tag="reader")
eventually("the connection is listed", lambda: len(api.connection.list()) == 1)
eventually("the channel is listed", lambda: len(api.channel.list()) == 1)
(listed,) = api.connection.list()
assert api.connection.get(listed["name"])["user"] == "guest"
api.connection.close(listed["name"], reason="the shop is closed")
eventually("the client is told", lambda: connection.is_closed)
try:
    connection.check_for_errors()
except amqpstorm.AMQPConnectionError as error:
    assert "the shop is closed" in str(error), error
else:
    raise AssertionError("the connection was closed without a reason")
eventually("the connection is gone", lambda: api.connection.list() == [])
api.queue.delete("watched")

try:
    api.queue.get("missing", virtual_host="market")
except ApiError as error:
    assert error.error_code == 404, error
else:
    raise AssertionError("a queue that is not there was found")

api.user.delete("bea")
api.virtual_host.delete("market")
