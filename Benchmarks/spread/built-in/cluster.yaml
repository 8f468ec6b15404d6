# The built-in node, in a partial mesh.
name: built-in
nodes: 16
network: {regions: world}
mesh: {topology: partial, degree: 4}
