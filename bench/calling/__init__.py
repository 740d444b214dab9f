"""The runners of bench/calls."""
