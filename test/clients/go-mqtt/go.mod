module warren-broker/test/clients/go-mqtt

go 1.27

require github.com/eclipse/paho.mqtt.golang v1.5.2

require (
	github.com/gorilla/websocket v1.5.3 // indirect
	golang.org/x/net v0.65.0 // indirect
	golang.org/x/sync v0.25.0 // indirect
)
