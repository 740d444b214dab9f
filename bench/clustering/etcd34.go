//go:build !go1.20

// The client of etcd 3.4, which Debian 12 packages with Go 1.19.

package main

import "go.etcd.io/etcd/clientv3"

type (
	etcdClient    = clientv3.Client
	etcdConfig    = clientv3.Config
	etcdCondition = clientv3.Cmp
	etcdStep      = clientv3.Op
	etcdReply     = clientv3.TxnResponse
)

var (
	etcdConnect  = clientv3.New
	etcdGet      = clientv3.OpGet
	etcdPut      = clientv3.OpPut
	etcdCompare  = clientv3.Compare
	etcdRevision = clientv3.ModRevision
)
