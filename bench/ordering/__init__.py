"""The order-entry workload of bench/orders, derived from TPC-C."""
