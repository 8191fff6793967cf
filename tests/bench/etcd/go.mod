module etcd-load

go 1.19
