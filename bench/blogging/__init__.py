"""The parts of bench/application."""
