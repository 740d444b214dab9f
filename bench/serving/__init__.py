"""The parts of bench/server."""
