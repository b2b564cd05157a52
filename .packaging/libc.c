// An addon for Node.js with the two calls of the C library that shared/libc.ts describes. The container image has it
// in place of ffi-rs, for whose 0.8 MB it has no room.

#include <malloc.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <node_api.h>
#include <sys/socket.h>

static napi_value trim_heap(napi_env env, napi_callback_info call) {
  malloc_trim(0);
  return NULL;
}

static napi_value send_tcp_ack(napi_env env, napi_callback_info call) {
  size_t count = 1;
  napi_value argument;
  int32_t descriptor;
  const int on = 1;
  if (napi_get_cb_info(env, call, &count, &argument, NULL, NULL) == napi_ok &&
      napi_get_value_int32(env, argument, &descriptor) == napi_ok)
    setsockopt(descriptor, IPPROTO_TCP, TCP_QUICKACK, &on, sizeof on);
  return NULL;
}

NAPI_MODULE_INIT() {
  const napi_property_descriptor functions[] = {
      {.utf8name = "trimHeap", .method = trim_heap},
      {.utf8name = "sendTcpAck", .method = send_tcp_ack},
  };
  napi_define_properties(env, exports, sizeof functions / sizeof *functions, functions);
  return exports;
}
