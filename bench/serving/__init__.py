"""The parts of bench/server and bench/replication."""
