// Package jvm measures Sheaf beside Flink and Kafka Streams. It needs Linux, Java 17 and Maven, with which it builds their jobs and fetches a broker:
//
//	go -C bench/peers test ./jvm -run '^$' -bench . -benchtime 1x -timeout 1h
//
// Each job runs in a process of its own. With -short the inputs are a tenth as long, which tests the jobs but does not warm the JVM up. With
// -alone only Sheaf runs, and with -profile it writes a CPU profile.
//
// Each peer runs in its tuned variant. The flag -variants pojo,rocksdb,1GB adds others:
// Flink with POJO serializers and a heap of 512 MB, Flink with RocksDB, and Kafka Streams
// with a heap that grows to 1 GB. The ratios are then to the fastest variant.
package jvm
