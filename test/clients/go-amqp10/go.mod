module warren-broker/test/clients/go-amqp10

go 1.27

require github.com/Azure/go-amqp v1.7.0
